package groups

var FindCode, OffsetFetchCode = findCode, offsetFetchCode
