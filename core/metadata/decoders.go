package metadata

// decoders read the data of every command that this version knows.
var decoders = map[string]func([]byte) (Command, error){
	"create_topic":          decodeAs[CreateTopic],
	"alter_topic":           decodeAs[AlterTopic],
	"delete_topic":          decodeAs[DeleteTopic],
	"add_module":            decodeAs[AddModule],
	"delete_module":         decodeAs[DeleteModule],
	"set_pipeline":          decodeAs[SetPipeline],
	"delete_pipeline":       decodeAs[DeletePipeline],
	"put_view":              decodeAs[PutView],
	"skip_in_view":          decodeAs[SkipInView],
	"delete_view":           decodeAs[DeleteView],
	"put_derivation":        decodeAs[PutDerivation],
	"alter_derivation":      decodeAs[AlterDerivation],
	"halt_derivation":       decodeAs[HaltDerivation],
	"delete_derivation":     decodeAs[DeleteDerivation],
	"settle_derivation":     decodeAs[SettleDerivation],
	"allocate_producer_ids": decodeAs[AllocateProducerIDs],
	"set_cluster_info":      decodeAs[SetClusterInfo],
	"agree_version":         decodeAs[AgreeVersion],
	"register_broker":       decodeAs[RegisterBroker],
	"drain_broker":          decodeAs[DrainBroker],
	"drain_and_shrink":      decodeAs[DrainAndShrink],
	"note_due_header":       decodeAs[NoteDueHeader],
	"set_maintenance":       decodeAs[SetMaintenance],
	"remove_broker":         decodeAs[RemoveBroker],
	"move_replicas":         decodeAs[MoveReplicas],
	"complete_move":         decodeAs[CompleteMove],
	"put_user":              decodeAs[PutUser],
	"delete_user":           decodeAs[DeleteUser],
	"add_token":             decodeAs[AddToken],
	"seed_admin_token":      decodeAs[SeedAdminToken],
	"revoke_token":          decodeAs[RevokeToken],
	"add_acls":              decodeAs[AddACLs],
	"delete_acls":           decodeAs[DeleteACLs],
	"set_quota":             decodeAs[SetQuota],
	"delete_quota":          decodeAs[DeleteQuota],
	"put_secret":            decodeAs[PutSecret],
	"delete_secret":         decodeAs[DeleteSecret],
	"put_connector":         decodeAs[PutConnector],
	"alter_connector":       decodeAs[AlterConnector],
	"halt_connector":        decodeAs[HaltConnector],
	"delete_connector":      decodeAs[DeleteConnector],
	"stop_linked_topics":    decodeAs[StopLinkedTopics],
	"promote_topics":        decodeAs[PromoteTopics],
	"alter_promotion":       decodeAs[AlterPromotion],
	"begin_failback":        decodeAs[BeginFailback],
	"advance_failback":      decodeAs[AdvanceFailback],
	"mark_tier_store":       decodeAs[MarkTierStore],
	"adopt_objects":         decodeAs[AdoptObjects],
	"take_over":             decodeAs[TakeOver],
	"finish_restore":        decodeAs[FinishRestore],
	"order_rows":            decodeAs[OrderRows],
	"begin_rebuild":         decodeAs[BeginRebuild],
	"advance_rebuild":       decodeAs[AdvanceRebuild],
	"cancel_rebuild":        decodeAs[CancelRebuild],
	"note_routes":           decodeAs[NoteRoutes],
	"note_end":              decodeAs[NoteEnd],
	"note_strays":           decodeAs[NoteStrays],
	"begin_deployment":      decodeAs[BeginDeployment],
	"renew_deployment":      decodeAs[RenewDeployment],
	"hold_steps":            decodeAs[HoldSteps],
	"switch_flow":           decodeAs[SwitchFlow],
	"end_deployment":        decodeAs[EndDeployment],
}

// newest is the newest version of a kind of command.
func newest(kind string) int {
	n := 1
	for version := range agreedSince[kind] {
		n = max(n, version)
	}
	return n
}

func decodeAs[C Command](data []byte) (Command, error) {
	var c C
	if err := strict(data, &c); err != nil {
		return nil, err
	}
	return c, nil
}
