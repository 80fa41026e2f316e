# mount
