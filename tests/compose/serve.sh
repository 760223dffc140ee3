#!/bin/sh
# The default command of the probe image. Serves /data over HTTP on $PORT, and exits with 100 plus the number of the
# first signal that it receives.
for signal in 1 2 3 10 15; do
    # shellcheck disable=SC2064
    trap "exit $((100 + signal))" $signal
done
echo "to stdout"
echo "to stderr" >&2
httpd -f -p "${PORT:-80}" -h /data &
sleep 1d &
wait
