services:
  db: {image: a, x-orlop: {priority: 10, prefer: [node.labels.disk == ssd], avoid: [service == db, service == later]}}
  later: {image: a, profiles: [extra]}
  typo: {image: a, x-orlop: {prefer: [disk == ssd, ssd, service != db, service == typo]}}
  each: {image: a, deploy: {mode: global}, x-orlop: {avoid: [node.id == n1]}}
