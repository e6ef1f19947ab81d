package wire

// Response headers of a fetch.
const (
	HeaderHighWatermark = "Wasmill-High-Watermark"
	HeaderLogStart      = "Wasmill-Log-Start-Offset"
	HeaderNextOffset    = "Wasmill-Next-Offset"
	HeaderLeader        = "Wasmill-Leader"
	HeaderProvisional   = "Wasmill-Provisional"
	HeaderSearch        = "Wasmill-Search"
)

// HeaderRebalance in the response to a commit tells a member that is still processing records to fetch again.
const HeaderRebalance = "Wasmill-Rebalance"
