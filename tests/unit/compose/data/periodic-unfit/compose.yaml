services:
  a: {image: a, cpus: 0.5, x-orlop: {scale: {max: 4, cpu: 95%}}}
