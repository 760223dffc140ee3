services:
  web:
    image: a
    deploy:
      placement:
        preferences: [{spread: node.labels.region}, {spread: node.labels.zone}, {spread: node.labels.rack}]
