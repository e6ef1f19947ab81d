import { Link } from "wouter";
import { path, type Group } from "../api";
import { formatInt, formatTime, type Column } from "../ui";
import { GroupState } from "./GroupState";

export const columns: Column<Group>[] = [
  {
    header: "Name",
    cell: (g) => (
      <Link href={path`/groups/${g.group}`} title={g.group}>
        {g.group}
      </Link>
    ),
    sort: (g) => g.group,
  },
  { header: "State", cell: (g) => <GroupState state={g.state} />, sort: (g) => g.state, width: "140px" },
  { header: "Empty since", cell: (g) => formatTime(g.empty_since), width: "190px" },
  {
    header: "Members",
    cell: (g) => formatInt(g.member_count),
    sort: (g) => g.member_count,
    numeric: true,
    width: "120px",
  },
  { header: "Lag", cell: (g) => formatInt(g.lag), sort: (g) => g.lag, numeric: true, width: "200px" },
];
