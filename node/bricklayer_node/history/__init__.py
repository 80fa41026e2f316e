"""The versions of a file in the snapshots of an image. `src/features/file_history/README.md` describes them."""
