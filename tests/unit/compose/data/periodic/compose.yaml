services:
  backup: {image: a, restart: "on-failure:2", x-orlop: {schedule: "30 2 * * *", timezone: Asia/Tokyo, overlap: replace, deadline: 10m, timeout: 1h}}
  web: {image: b, mem_limit: 1g, x-orlop: {scale: {max: 10, cpu: 70%, memory: 60%}}}
