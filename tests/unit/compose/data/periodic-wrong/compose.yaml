services:
  a: {image: a, x-orlop: {schedule: "0 25 * * *", keep: 0, deadline: 0s}}
  b: {image: a, scale: 2, x-orlop: {schedule: "0 0 30 2 *"}}
  c: {image: a, x-orlop: {overlap: allow}}
  d: {image: a, x-orlop: {scale: {min: 3, max: 2, cpu: 70, memory: 70}}}
  e: {image: a, deploy: {replicas: 2}, x-orlop: {scale: {max: 4, requests: 0}}}
