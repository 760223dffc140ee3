services:
  db:
    image: postgres
    x-orlop:
      snapshot: {before: "psql -c 'checkpoint'", after: [touch, /done], schedule: "@daily"}
  queue:
    image: redis
    x-orlop:
      snapshot: {schedule: "@hourly", keep: 24}
  web:
    image: nginx
    x-orlop:
      snapshot: {schedule: "@every 10m", keep: 90m}
