"""For the Python half of a test, which sends requests to fixed addresses and names."""
import os
import sys


def require():
    """Exits unless a shell script has entered the test's network namespace (namespace.sh)."""
    if "ORLOP_TEST_ID" not in os.environ:
        sys.exit(f"{sys.argv[0]} runs only in a test's network namespace: start the shell script that calls it")
