#!/bin/bash
# data_matrix.sh on nodes whose volumes are on a file system of their own.
ORLOP_DATA_LAYOUT=own-disk exec "$(dirname "$0")/data_matrix.sh" "$@"
