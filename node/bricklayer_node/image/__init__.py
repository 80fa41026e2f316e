"""Creates, mounts and grows the image on a volume, and moves files in and out (docs/images.md)."""
