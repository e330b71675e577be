"""Dynamic providers that wait and check. States name their modules and classes, so neither may change."""
