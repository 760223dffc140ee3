#!/bin/bash
# tests/check/protobuf.sh [DIRECTORY]: the schemas still have every message, field and enum value of every release, with the same
# name, number and type. Names matter because the HTTP API uses them in JSON. Method numbers are enum values.
# tests/check/protobuf.sh --record VERSION [DIRECTORY]: stores the schemas of a new release in schemas/.
set -u
here=$(dirname "$0")
buf=$("$here/install" --path buf)
[ -x "$buf" ] || { echo "buf is not installed: run tests/check/install"; exit 1; }
BUF_CACHE_DIR=$(mktemp -d)
export BUF_CACHE_DIR
trap 'rm -rf "$BUF_CACHE_DIR"' EXIT

if [ "${1-}" = --record ]; then
    "$buf" build "${3:-proto/schema}" --exclude-source-info -o "$here/schemas/$2.binpb.gz"
    exit
fi
current=$BUF_CACHE_DIR/current.binpb bad=0
"$buf" build "${1:-proto/schema}" -o "$current" || exit 1
for release in "$here"/schemas/*.binpb.gz; do
    "$buf" breaking "$current" --against "$release" --config '{"version": "v1", "breaking": {"use": ["PACKAGE"]}}' && continue
    echo "FAILED: the schemas are incompatible with release $(basename "$release" .binpb.gz)"
    bad=1
done
exit $bad
