import { PageHeader } from "../shared";

export default function IdentityApp() {
  return <PageHeader title="Identity" />;
}
