import { PageHeader } from "../ui";

export default function Overview() {
  return <PageHeader title="Overview" />;
}
