orlop_unit_test(test_age SOURCES test_age.c LIBS orlop_identity PkgConfig::libcrypto)
orlop_unit_test(test_identity SOURCES test_identity.c LIBS orlop_identity orlop_test_authority)
orlop_unit_test(test_renewal SOURCES test_renewal.c LIBS orlop_renewal orlop_test_authority)
orlop_unit_test(test_passphrase SOURCES test_passphrase.c LIBS orlop_identity)
