services:
  db: {image: a, x-orlop: {avoid: [service == dv]}}
