import { PageHeader } from "../shared";

export default function TiersApp() {
  return <PageHeader title="Tiers" />;
}
