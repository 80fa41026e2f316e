"""Fences nodes through smart plugs. `src/features/fence_agents/README.md` has the design."""
