// Runs a part of Iceberg's REST compatibility kit, `tables` or `views`. System properties configure the catalog.
// Prints one line for each test: its outcome, its name, and the reason unless it passed, separated by tabs.

import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import org.apache.iceberg.catalog.Namespace;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.rest.RESTCompatibilityKitCatalogTests;
import org.apache.iceberg.rest.RESTCompatibilityKitViewCatalogTests;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

public class CompatibilityKit implements TestExecutionListener {
  // The kit's own locations are on the local disk.
  static final String FOLDER = "s3://" + System.getProperty("warehouse") + "/kit";

  public static class Tables extends RESTCompatibilityKitCatalogTests {
    @Override
    protected String baseTableLocation(TableIdentifier table) {
      return FOLDER + "/" + table.namespace() + "/" + table.name();
    }

    @Override
    protected boolean supportsNestedNamespaces() {
      return true;
    }

    @Override
    protected boolean supportsNamesWithSlashes() {
      return true;
    }

    // The kit disables this test, because its own server cannot be configured for it.
    @Test
    @Override
    public void createTableInUniqueLocation() {
      super.createTableInUniqueLocation();
    }

    // The kit's cleanup does not know the namespace of its tests of nested namespaces.
    @AfterEach
    void dropParent() {
      catalog().dropNamespace(Namespace.of("parent"));
    }
  }

  public static class Views extends RESTCompatibilityKitViewCatalogTests {
    @Override
    protected String viewLocation(String... path) {
      return FOLDER + "/views/" + String.join("/", path);
    }
  }

  public static void main(String[] arguments) {
    Class<?> tests = arguments[0].equals("tables") ? Tables.class : Views.class;
    var request = LauncherDiscoveryRequestBuilder.request().selectors(selectClass(tests)).build();
    LauncherFactory.create().execute(request, new CompatibilityKit());
    System.exit(0);
  }

  @Override
  public void executionSkipped(TestIdentifier test, String reason) {
    print("DISABLED", test, reason);
  }

  @Override
  public void executionFinished(TestIdentifier test, TestExecutionResult result) {
    if (result.getStatus() == TestExecutionResult.Status.FAILED) {
      result.getThrowable().ifPresent(Throwable::printStackTrace);
    }
    if (test.isTest() || result.getThrowable().isPresent()) {
      print(result.getStatus().name(), test, result.getThrowable().map(Throwable::toString).orElse(""));
    }
  }

  static void print(String outcome, TestIdentifier test, String reason) {
    String name = test.getSource().orElse(null) instanceof MethodSource method
        ? method.getMethodName() : test.getDisplayName();
    System.out.println(outcome + "\t" + name + "\t" + reason.replaceAll("\\s+", " "));
  }
}
