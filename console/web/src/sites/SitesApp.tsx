import { PageHeader } from "../shared";

export default function SitesApp() {
  return <PageHeader title="Sites" />;
}
