"""Configures and checks Caddy as the proxy for HTTPS. See `src/features/proxy/README.md`."""
