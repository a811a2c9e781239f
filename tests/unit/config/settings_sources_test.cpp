// Whole starts: MinIO's command line and variables, files as people save them, and the drives of Firn 0.1.0.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <map>

#include "firn/config/config.h"
#include "temp_directory.h"

namespace firn::config {
namespace {

namespace fs = std::filesystem;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using Variables = std::map<std::string, std::string>;
using Shape = erasure::Shape;

/// Runs in an empty working directory.
class SettingsSources : public ::testing::Test {
 protected:
  void SetUp() override {
    fs::current_path(directory_.path());
    here_ = fs::current_path();
  }
  void TearDown() override { fs::current_path(before_); }

  static std::string write(const fs::path& path, const std::string& content = {}) {
    fs::create_directories(fs::absolute(path).parent_path());
    std::ofstream(path, std::ios::binary) << content;
    return fs::absolute(path).string();
  }
  static void make_old_drive(const fs::path& path) { write(path / "firn.drive"); }
  static void make_new_drive(const fs::path& path) {
    make_old_drive(path);
    write(path / kNormalisedMark);
  }

  Result<Config> attempt(const std::vector<std::string>& arguments, Variables variables) const {
    variables.emplace("HOME", (here_ / "home").string());
    std::vector<const char*> argv{"firnd"};
    for (const auto& argument : arguments) argv.push_back(argument.c_str());
    std::vector<std::string> names;
    for (const auto& [name, value] : variables) names.push_back(name);
    const auto find = [&](const char* name) { return variables.contains(name) ? variables[name].c_str() : nullptr; };
    auto loaded = load(static_cast<int>(argv.size()), argv.data(), find, names);
    if (!loaded) return std::move(loaded).error();
    auto config = std::get<Config>(*std::move(loaded));
    if (auto checked = check_against_drives(config); !checked) return std::move(checked).error();
    return config;
  }
  Config start(const std::vector<std::string>& arguments, const Variables& variables = {}) const {
    auto config = attempt(arguments, variables);
    if (!config) throw std::runtime_error(config.error().message);
    return *std::move(config);
  }
  std::string rejection(const std::vector<std::string>& arguments, const Variables& variables = {}) const {
    const auto config = attempt(arguments, variables);
    return config ? "accepted" : config.error().message;
  }
  static Variables with_root(Variables variables = {}) {
    variables.insert({{"MINIO_ROOT_USER", "somebody"}, {"MINIO_ROOT_PASSWORD", "long-enough"}});
    return variables;
  }

  const test::TempDirectory directory_;
  const fs::path before_ = fs::current_path();
  fs::path here_;
};

TEST_F(SettingsSources, ServerWithOneDirectoryMeansData) {
  const auto config = start({"--quiet", "server", "--address", ":9100", "data/", "-console-address=:9001"});
  EXPECT_EQ(config.data_directory, here_ / "data");
  EXPECT_EQ(config.drives.back(), here_ / "data/drive6");
  EXPECT_EQ(config.listen_port, 9100);
  EXPECT_TRUE(config.listen_everywhere && config.quiet);
  EXPECT_TRUE(config.warnings.empty());
  EXPECT_EQ(start({}, {{"MINIO_VOLUMES", "data"}}).drives, config.drives);
}

TEST_F(SettingsSources, FlagsDoNotSwallowTheDirectoriesAfterThem) {
  for (const char* flag : {"--console-address", "--certs-dir", "--region", "--ftp", "--log-compress=true"}) {
    EXPECT_GE(start({"server", flag, "x", "a{1...4}"}).drives.size(), 4u) << flag;
  }
  EXPECT_EQ(start({"server", "--ftp=address=:21", "--ftp", "x", "a{1...4}", "--json"}).drives.size(), 4u);
}

TEST_F(SettingsSources, ServerListensOnAllAddressesUnlessToldOtherwise) {
  EXPECT_EQ(start({"server", "data"}).listen_host, "0.0.0.0");
  EXPECT_EQ(start({"server", "data"}, {{"FIRN_LISTEN", "127.0.0.1:1"}}).listen_host, "127.0.0.1");
  const Variables options{{"MINIO_ADDRESS", ":1"}, {"MINIO_OPTS", "\"--address ':2' --console-address=:3\"\r"}};
  EXPECT_EQ(start({}, options).listen_port, 2);
  EXPECT_EQ(start({"server", "--address", ":4", "data"}, options).listen_port, 4);
  EXPECT_THAT(rejection({}, {{"MINIO_OPTS", "--adress :2"}}), HasSubstr("MINIO_OPTS"));
}

TEST_F(SettingsSources, MissingSettingsDoNotOpenTheDefaultDirectory) {
  EXPECT_THAT(rejection({"server"}, {{"MINIO_VOLUMES", ""}}), HasSubstr("needs directories"));
  EXPECT_THAT(rejection({"--config", write("f.yaml")}), HasSubstr("is empty"));
}

TEST_F(SettingsSources, MinioVolumesOverrideTheArgumentsOfServer) {
  const auto config = start({"server", "ignored"}, {{"MINIO_VOLUMES", "d{1...4}"}});
  EXPECT_EQ(config.drives.front(), here_ / "d1");
  EXPECT_THAT(config.warnings, ElementsAre(HasSubstr("because MINIO_VOLUMES is set")));
  EXPECT_THAT(start({"server", "d{1...4}"}, {{"MINIO_VOLUMES", "d{1...4}"}}).warnings, IsEmpty());
}

TEST_F(SettingsSources, OneDirectoryThatIsADriveStaysADrive) {
  make_old_drive("d1");
  EXPECT_THAT(start({}, {{"MINIO_VOLUMES", "d1"}}).drives, ElementsAre(here_ / "d1"));
}

TEST_F(SettingsSources, MinioClusterNeedsNoClusterKey) {
  const std::vector<std::string> arguments{"server", "--address", ":7000", "http://n{1...4}/d{1...4}/"};
  const auto config = start(arguments, with_root());
  EXPECT_EQ(config.cluster->nodes[3].port, 7000);
  EXPECT_EQ(config.cluster->nodes[3].drives.back().string(), "/d4");
  EXPECT_NE(config.cluster->key, start(arguments, with_root({{"MINIO_ROOT_PASSWORD", "another-one"}})).cluster->key);
}

TEST_F(SettingsSources, StorageClassSetsTheParityOfANewStore) {
  const auto parity = [](const char* text) { return with_root({{"MINIO_STORAGE_CLASS_STANDARD", text}}); };
  EXPECT_EQ(start({"server", "d{1...8}"}, parity("EC:4")).erasure, (Shape{4, 4}));
  EXPECT_EQ(start({"server", "d{1...24}"}, parity("ec:3")).erasure, (Shape{13, 3}));
  EXPECT_EQ(start({"server", "http://n{1...4}/d{1...4}"}, parity("EC:4")).initial_erasure, (Shape{8, 4}));
  EXPECT_EQ(start({"server", "http://n{1...4}/d"}, with_root()).initial_erasure, (Shape{2, 2}));
  EXPECT_THAT(rejection({"server", "d{1...4}"}, parity("EC:3")), HasSubstr("the maximum for 4 drives is 2"));
  EXPECT_THAT(rejection({"server", "d{1...16}"}, parity("EC:8")), HasSubstr("MINIO_STORAGE_CLASS_STANDARD"));
  make_new_drive("d1");
  EXPECT_EQ(start({"server", "d{1...8}"}, parity("EC:4")).erasure, std::nullopt);
}

TEST_F(SettingsSources, CertsDirSuppliesTheCertificate) {
  EXPECT_THAT(start({"server", "data", "-S", "certs"}).warnings, ElementsAre(HasSubstr("plain HTTP")));
  write("certs/public.crt");
  EXPECT_THAT(rejection({"server", "data", "-S", "certs"}), HasSubstr("private.key is missing"));
  write("certs/private.key");
  write("certs/CAs/ca.crt");
  const auto config = start({"server", "https://n{1...4}/d", "--certs-dir", "certs"}, with_root());
  EXPECT_EQ(config.tls_key_path, "certs/private.key");
  EXPECT_EQ(config.cluster->tls->authority_path, "certs/CAs/ca.crt");
  write("home/.minio/certs/private.key");
  const auto certificate = write("home/.minio/certs/public.crt");
  EXPECT_EQ(start({"server", "data"}).tls_certificate_path, certificate);
  EXPECT_EQ(start({"--data", "data"}).tls_certificate_path, "");
}

TEST_F(SettingsSources, EnvFileOverridesTheEnvironment) {
  const auto file = write("minio.env",
                          "\xEF\xBB\xBFMINIO_VOLUMES=\"d{1...4}\"\r\nMINIO_SITE_REGION=eu-1\r\nMINIO_FS_OSYNC=on\r\n"
                          "MINIO_PROMETHEUS_AUTH_TYPE=Public\r\nMINIO_SERVER_URL=https://s3.example.com/\r\n"
                          "MINIO_DEFAULT_BUCKETS=one,two:public\r\n");
  const auto config = start({"server"}, {{"MINIO_CONFIG_ENV_FILE", file}, {"MINIO_SITE_REGION", "us-1"}});
  EXPECT_EQ(config.drives.back(), here_ / "d4");
  EXPECT_EQ(config.region, "eu-1");
  EXPECT_TRUE(config.metrics_public);
  EXPECT_EQ(config.server_url, "https://s3.example.com");
  EXPECT_THAT(config.default_buckets, ElementsAre("one", "two"));
  EXPECT_THAT(config.warnings, ElementsAre(HasSubstr("two:public"), HasSubstr("MINIO_FS_OSYNC is ignored")));
  EXPECT_THAT(rejection({}, {{"MINIO_CONFIG_ENV_FILE", "/nowhere"}}), HasSubstr("MINIO_CONFIG_ENV_FILE: cannot read"));
}

TEST_F(SettingsSources, EverySecretCanComeFromAFile) {
  const auto config =
      start({"--nodes", "http://n{1...4}"}, {{"MINIO_ROOT_USER_FILE", write("a", "somebody\r\n")},
                                             {"FIRN_ROOT_PASSWORD_FILE", write("b", "\xEF\xBB\xBFlong-enough")},
                                             {"FIRN_METRICS_TOKEN_FILE", write("c", "token\n")},
                                             {"FIRN_CLUSTER_KEY_FILE", write("d", "0123456789abcdef\n")}});
  EXPECT_EQ(config.root->user + config.root->password + config.metrics_token + config.cluster->key,
            "somebodylong-enoughtoken0123456789abcdef");
  EXPECT_THAT(config.warnings, IsEmpty());
  EXPECT_THAT(rejection({}, {{"FIRN_METRICS_TOKEN_FILE", write("e", "a\nb\n")}}), HasSubstr("several lines"));
  EXPECT_THAT(rejection({}, {{"MINIO_ROOT_USER_FILE", "/nowhere"}}), HasSubstr("MINIO_ROOT_USER_FILE: cannot read"));
  EXPECT_THAT(rejection({}, {{"FIRN_METRICS_TOKEN_FILE", "c"}, {"FIRN_METRICS_TOKEN", "x"}}), HasSubstr("set too"));
}

TEST_F(SettingsSources, SecretsLoseTheirNewlineAndKeepTheirQuotes) {
  EXPECT_EQ(start({}, with_root({{"MINIO_ROOT_PASSWORD", "long-enough\n"}})).root->password, "long-enough");
  const auto quoted = start({}, with_root({{"MINIO_ROOT_PASSWORD", "\"long-enough\""}}));
  EXPECT_EQ(quoted.root->password, "\"long-enough\"");
  EXPECT_THAT(quoted.warnings, ElementsAre(AllOf(HasSubstr("in quotes"), Not(HasSubstr("long-enough")))));
}

TEST_F(SettingsSources, WellKnownCredentialNeedsItsSettingExceptOnOneDirectory) {
  Variables variables{{"MINIO_ROOT_USER", "minioadmin"}, {"MINIO_ROOT_PASSWORD", "minioadmin"}};
  EXPECT_EQ(rejection({}, variables), "accepted");
  EXPECT_THAT(rejection({"server", "d{1...6}"}, variables), HasSubstr("FIRN_ALLOW_DEFAULT_CREDENTIALS=true"));
  variables["FIRN_ALLOW_DEFAULT_CREDENTIALS"] = "True";
  EXPECT_EQ(rejection({"server", "d{1...6}"}, variables), "accepted");
}

TEST_F(SettingsSources, UnusedMinioVariablesAreNamedWithoutTheirValues) {
  const auto config = start({}, {{"MINIO_IDENTITY_PLUGIN_AUTH_TOKEN", "s3cret"},
                                 {"MINIO_KMS_AUTO_ENCRYPTION", "off"},
                                 {"MINIO_KMS_SERVICE_HOST", "10.0.0.1"},
                                 {"MINIO_SERVICE_PORT_HTTP", "9000"},
                                 {"MINIO_PORT", "tcp://10.0.0.1:9000"},
                                 {"MINIO_CONSOLE_PORT_9001_TCP_PORT", "9001"},
                                 {"MINIO_ROOT_USER_FILE", "access_key"},
                                 {"minio_region", "eu-1"}});
  EXPECT_THAT(config.warnings, ElementsAre(AllOf(HasSubstr("AUTH_TOKEN is ignored"), Not(HasSubstr("s3cret"))),
                                           HasSubstr("exactly MINIO_REGION")));
}

TEST_F(SettingsSources, MissingProtectionStopsOnlyAFirstStart) {
  const Variables requests{{"MINIO_KMS_AUTO_ENCRYPTION", "ON"}, {"MINIO_API_ROOT_ACCESS", "off"}, {"MINIO_WORM", "on"}};
  for (const auto& request : requests) EXPECT_THAT(rejection({}, {request}), HasSubstr(request.first + " requests"));
  make_new_drive("firn-data/drive2");
  for (const auto& request : requests)
    EXPECT_THAT(start({}, {request}).warnings, ElementsAre(HasSubstr(request.first)));
}

TEST_F(SettingsSources, DataDirectoryWithOtherContentsIsRejectedByName) {
  write("data/lost+found/x");
  EXPECT_EQ(rejection({"--data", "data"}), "accepted");
  write("data/photo.jpg");
  EXPECT_THAT(rejection({"--data", "data"}), HasSubstr("photo.jpg"));
  write("data/.minio.sys/format.json");
  EXPECT_THAT(rejection({"server", "data"}), HasSubstr("holds MinIO's data"));
  make_old_drive("data/drive1");
  EXPECT_THAT(start({"--data", "data"}).warnings, ElementsAre(HasSubstr("holds MinIO's data")));
}

TEST_F(SettingsSources, PathsAreNormalisedFromEverySource) {
  const auto expected = start({"--drives", "home/d{1...4}"}).drives;
  for (const std::string text : {"home/d{1...4}\r", "\"home/d{1...4}\"", "~/d{1...4}/", "${HOME}/d{1...4}"}) {
    EXPECT_EQ(start({"--drives", text}).drives, expected) << text;
    EXPECT_EQ(start({}, {{"MINIO_VOLUMES", text}}).drives, expected) << text;
    EXPECT_EQ(start({"--config", write("f.yaml", "drives: " + text + "\n")}).drives, expected) << text;
  }
  for (const char* text : {"d{1..4}", "d{1,2}", "d*"}) {
    EXPECT_THAT(rejection({}, {{"MINIO_VOLUMES", text}}), HasSubstr("looks like a pattern")) << text;
  }
  EXPECT_THAT(rejection({"--drives", "a", "a/"}), HasSubstr("listed twice"));
}

TEST_F(SettingsSources, YamlIsReadAsPeopleWriteIt) {
  const auto file = write("f.yaml",
                          "# CR line ends\r---\rLog-Level: WARNING\rmetrics_public: True\rwrite_memory: 1Gi\r"
                          "scrub_period: 90d\rroot_user: somebody\rroot_password: ${SECRET}\r---\r");
  const auto config = start({"--config", file}, {{"SECRET", "long-enough"}});
  EXPECT_EQ(config.log_level, log::Level::warn);
  EXPECT_TRUE(config.metrics_public);
  EXPECT_EQ(config.write_memory_bytes, 1u << 30);
  EXPECT_EQ(config.scrub_period, std::chrono::days(90));
  EXPECT_EQ(config.root->password, "long-enough");
}

TEST_F(SettingsSources, AmbiguousYamlIsRejectedWithItsLine) {
  const Variables files{{"region: a\nRegion: b\n", "line 2: \"Region\" is repeated"},
                        {"region: a\n---\nzone: b\n", "line 3: a second YAML document"},
                        {"root_password: ${SECRET}\n", "variable SECRET, which is not set"},
                        {"root_password: !secret name\n", "has a YAML tag"},
                        {"root_password: #abcdefgh\n", "has no value"},
                        {",", "expected one YAML document"}};
  for (const auto& [text, message] : files) EXPECT_THAT(rejection({"--config", write("f", text)}), HasSubstr(message));
}

TEST_F(SettingsSources, OldDrivesKeepTheirLiteralPath) {
  for (const std::string text : {"data\r", "\"data\"", "~/data", "${HOME}/data"}) {
    make_old_drive(text + "/drive3");
    const auto config = start({}, {{"FIRN_DATA", text}});
    EXPECT_EQ(config.drives.front(), here_ / text / "drive1");
    EXPECT_THAT(config.warnings, Contains(AllOf(HasSubstr("FIRN_DATA"), HasSubstr("literal"))));
  }
  EXPECT_EQ(start({"server", "~/data"}).drives.front(), here_ / "~/data/drive1");
}

TEST_F(SettingsSources, OldDrivesAtTheCleanPathAreFoundDespiteANewCarriageReturn) {
  for (const char* drive : {"a", "b"}) make_old_drive(drive);
  EXPECT_THAT(start({}, {{"FIRN_DRIVES", "a b\r"}}).drives, ElementsAre(here_ / "a", here_ / "b"));
}

TEST_F(SettingsSources, OldDrivesAreNotLeftForThoseOfAnEnvFileThatWasIgnored) {
  const Variables variables{{"MINIO_CONFIG_ENV_FILE", write("env", "MINIO_VOLUMES=d{1...4}\n")}};
  make_old_drive("firn-data/drive1");
  EXPECT_EQ(start({}, variables).drives.front(), here_ / "firn-data/drive1");
  EXPECT_EQ(start({"server"}, variables).drives.front(), here_ / "d1");
}

TEST_F(SettingsSources, OnlyOldDrivesKeepLiteralSecrets) {
  const std::vector<std::string> arguments{
      "--nodes", "http://n{1...4}", "--drives",
      "d",       "--config",        write("f.yaml", "root_user: somebody\nroot_password: ${SECRET}\n")};
  const Variables variables{{"SECRET", "long-enough"}, {"FIRN_CLUSTER_KEY", "0123456789abcdef\n"}};
  const auto secrets = [&] {
    const auto config = start(arguments, variables);
    return config.root->password + " " + config.cluster->key;
  };
  EXPECT_EQ(secrets(), "long-enough 0123456789abcdef");
  make_old_drive("d");
  EXPECT_EQ(secrets(), "${SECRET} 0123456789abcdef\n");
  EXPECT_THAT(start(arguments, variables).warnings,
              ElementsAre(HasSubstr("root_password"), HasSubstr("FIRN_CLUSTER_KEY")));
  make_new_drive("d");
  EXPECT_EQ(secrets(), "long-enough 0123456789abcdef");
}

TEST_F(SettingsSources, StartsThatWorkedOnOldDrivesStillWork) {
  make_old_drive("firn-data/drive1");
  const auto config = start({"--config", write("f.yaml", "region: a\nregion: b\n---\nregion: c\n")});
  EXPECT_EQ(config.region, "b");
  EXPECT_THAT(config.warnings, ElementsAre(HasSubstr("read literally")));
  for (const char* name : {"MINIO_OPTS", "MINIO_CONFIG_ENV_FILE", "MINIO_ROOT_USER_FILE", "MINIO_ADDRESS",
                           "MINIO_SERVER_URL", "MINIO_ACCESS_KEY", "MINIO_STORAGE_CLASS_STANDARD"}) {
    EXPECT_THAT(start({}, {{name, "--nonsense"}}).warnings, Contains(HasSubstr(name)));
  }
  EXPECT_THAT(rejection({"--config", write("f.yaml", "regoin: a\n")}), HasSubstr("no setting"));
}

TEST_F(SettingsSources, MinioVariablesThatWereIgnoredDoNotOpenOldDrivesWider) {
  make_old_drive("firn-data/drive1");
  const Variables variables{{"MINIO_OPTS", "--address :9100"},
                            {"MINIO_CONSOLE_ADDRESS", ":9101"},
                            {"MINIO_PROMETHEUS_AUTH_TYPE", "public"},
                            {"MINIO_ACCESS_KEY", "a-client"},
                            {"MINIO_SECRET_KEY", "a-client-secret"}};
  const auto old = start({}, variables);
  EXPECT_EQ(old.listen_host + ":" + std::to_string(old.listen_port), "127.0.0.1:9000");
  EXPECT_FALSE(old.metrics_public);
  EXPECT_FALSE(old.root);
  for (const char* name : {"MINIO_OPTS", "MINIO_CONSOLE_ADDRESS", "MINIO_PROMETHEUS_AUTH_TYPE", "MINIO_ACCESS_KEY"}) {
    EXPECT_THAT(old.warnings, Contains(AllOf(HasSubstr(name), HasSubstr("is ignored"))));
  }
  const auto as_minio = start({"server", "firn-data"}, variables);
  EXPECT_EQ(as_minio.listen_port, 9100);
  EXPECT_TRUE(as_minio.metrics_public && as_minio.root);
}

TEST_F(SettingsSources, AWrongNewVariableStopsTheStartOnOldDrivesToo) {
  make_old_drive("firn-data/drive1");
  write("certs/public.crt", "certificate");
  EXPECT_FALSE(attempt({}, {{"FIRN_CERTS_DIR", "certs"}})) << "it would serve plain HTTP";
  EXPECT_FALSE(attempt({}, {{"FIRN_ROOT_USER_FILE", "missing"}, {"FIRN_ROOT_PASSWORD_FILE", "missing"}}));
}

}  // namespace
}  // namespace firn::config
