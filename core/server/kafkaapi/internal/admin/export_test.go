package admin

var MetadataCodes = metadataCodes
