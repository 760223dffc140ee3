orlop_unit_test(test_tree SOURCES test_tree.c LIBS orlop_tree)
orlop_unit_test(test_copy_tree SOURCES test_copy_tree.c LIBS orlop_base)
