"""The work of the lockstep daemon that needs system calls or long scans. It decides nothing: see rules.sh."""
