# Sourced after node.sh or cluster.sh: a real S3 server, `rclone serve s3`, in the test's network namespace.
#
#   s3_require               skips the test unless s3_install has run
#   s3_start [IP]            sets S3_ENDPOINT and S3_PID; a restart keeps the port and the objects
#   s3_kill                  call it from test_cleanup, too
#   s3_curl BUCKET/KEY ...   a signed request, with more arguments for curl
#
# The objects are files in $S3_DIR/$S3_BUCKET.
# shellcheck shell=bash disable=SC2034,SC2154 # variables are shared with the test
S3_ACCESS_KEY=orlop-test S3_SECRET_KEY=s3/Secret+0123456789 S3_BUCKET=backups S3_DIR=$test_dir/s3 S3_PID=
s3_program=$test_root/build/s3/bin/rclone

s3_require() {
    [ -x "$s3_program" ] || { echo "SKIP: tests/lib/s3_install, which needs micromamba, has not installed an S3 server"; exit 77; }
}
s3_curl() {
    curl -sSf --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 --user "$S3_ACCESS_KEY:$S3_SECRET_KEY" \
        -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$S3_ENDPOINT/${1#/}" "${@:2}"
}
s3_start() {
    S3_ENDPOINT=http://${1:-127.0.0.1}:9000
    mkdir -p "$S3_DIR/$S3_BUCKET"
    "$s3_program" serve s3 --config /dev/null --cache-dir "$S3_DIR.cache" --addr "${S3_ENDPOINT#http://}" \
        --auth-key "$S3_ACCESS_KEY,$S3_SECRET_KEY" "$S3_DIR" >>"$S3_DIR.log" 2>&1 &
    S3_PID=$!
    wait_until 60 s3_curl "$S3_BUCKET" || fail "the S3 server does not start: $(tail -n 5 "$S3_DIR.log")"
}
s3_kill() {
    [ -z "$S3_PID" ] || { kill -9 "$S3_PID" && wait "$S3_PID"; } 2>/dev/null
    S3_PID=
}
