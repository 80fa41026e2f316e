"""Reports the incidents of the cluster (docs/notify.md)."""
