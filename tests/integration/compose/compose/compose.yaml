name: ci
services:
  web:
    image: busybox
    command: ["sh", "-c", "trap 'echo got a signal' USR1; trap 'exit 0' TERM; echo ready for $$GREETING; while :; do sleep 0.1; done"]
    environment: {GREETING: hello}
    ports: ["127.0.0.1::80"]
    depends_on: [db]
  db: {image: busybox, command: ["sleep", "inf"], stop_signal: SIGKILL}
  job: {image: busybox, command: ["sh", "-c", "until [ -e /go ]; do sleep 0.1; done; exit 5"]}
