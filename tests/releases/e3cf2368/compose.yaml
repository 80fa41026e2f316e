services:
  web:
    image: docker.io/library/nginx:1.27
    environment: {LOGIN: "${LOGIN}"}
    ports: ["80:80"]
    volumes: ["data:/data"]
volumes: {data: }
