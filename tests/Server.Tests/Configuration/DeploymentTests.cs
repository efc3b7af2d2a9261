namespace Coordination.Server.Tests.Configuration;

/// <summary>Configurations in the style of common images, charts and provisioning roles. Each must be accepted unchanged.</summary>
public sealed class DeploymentTests : IDisposable
{
    private const string Single = "dataDir={home}/data\nclientPort=2181\n";
    private const string Limits = "tickTime=2000\ninitLimit=10\nsyncLimit=5\n";
    private const string Ensemble = Single + Limits + ConfigurationFixture.Members;
    private const string Auth = "org.apache.zookeeper.server.auth.";
    private const string Sasl = "authProvider.1=" + Auth + "SASLAuthenticationProvider\n";
    private const string Jaas = "-Djava.security.auth.login.config=";
    private const string Tls = "secureClientPort=2281\nserverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n"
        + "ssl.keyStore.location={home}/keys.p12\nssl.keyStore.password=p # w\nssl.trustStore.location={home}/roots.p12\n";

    private static readonly (string Name, string File, string Flags, string Values, string[] Warnings)[] Deployments =
    [
        ("sample file", Single + Limits + "#maxClientCnxns=60\n", "", "tickTime=2000|members=0", []),
        ("bundled with a broker", Single + "maxClientCnxns=0\nadmin.enableServer=false\n", "-Dkafka.logs.dir=/l", "maxClientCnxns=0", []),
        ("one-member image", "dataDir={home}/data\n" + Limits + "standaloneEnabled=true\nserver.1=localhost:2888:3888;2191\n", "",
            "clientPort=2191|members=0", ["only one voter"]),
        ("compose file", "dataDir={home}/data\n" + Limits + "server.1=a:2888:3888;2181\nserver.2=0.0.0.0:2888:3888;2182\nserver.3=c:2888:3888;2183\n",
            "", "clientPort=2182|myid=2", []),
        ("chart with probes", Ensemble + "4lw.commands.whitelist=srvr, mntr, ruok\nmaxCnxns=0\npreAllocSize=65536\nquorumListenOnAllIPs=true\n",
            "-Xmx1024m -Dzookeeper.log.dir=/l", "4lw.commands.whitelist=mntr,ruok,srvr", ["zookeeper.log.dir"]),
        ("chart with SASL", Ensemble + Sasl + "requireClientAuthScheme=sasl\n", Jaas + "{home}/digest.jaas",
            "sessionRequireClientSASLAuth=no", ["sessionRequireClientSASLAuth=true"]),
        ("operator with a dynamic file", Single + Limits + "reconfigEnabled=true\nstandaloneEnabled=false\nskipACL=yes\n"
            + "dynamicConfigFile={home}/zoo.cfg.dynamic.100000000\n", "", "members=3|skipACL=yes", []),
        ("broker security guide", Ensemble + Sasl + "jaasLoginRenew=3600000\n", Jaas + "{home}/plain.jaas", "members=3", ["jaasLoginRenew"]),
        ("one provider per member", Ensemble + "authProvider.2=" + Auth + "SASLAuthenticationProvider\nauthProvider.3=" + Auth
            + "SASLAuthenticationProvider\nsessionRequireClientSASLAuth=true\nsslQuorum=false\n", Jaas + "={url}/digest.jaas", Sasl.TrimEnd(), []),
        ("distribution with Kerberos names", Ensemble + Sasl + "kerberos.removeHostFromPrincipal=true\nkerberos.removeRealmFromPrincipal=true\n",
            "-Dzookeeper.superUser=zookeeper -Dzookeeper.security.auth_to_local=RULE:[2:$1]DEFAULT -Dsun.security.krb5.debug=false",
            "kerberos.removeRealmFromPrincipal=yes|superUser=zookeeper", []),
        ("hardened JVM", Single, "-Djdk.tls.ephemeralDHKeySize=2048 -Djdk.tls.rejectClientInitiatedRenegotiation=true", "members=0",
            ["ephemeralDHKeySize"]),
        ("shared JVM flags", Single, "-Djavax.net.ssl.trustStore=/t -Dcom.sun.net.ssl.checkRevocation=true -Dserver.port=1 -Dgroup.id=a", "members=0",
            ["javax.net.ssl.trustStore", "checkRevocation"]),
        ("JMX and logging flags", Single, "-Dcom.sun.management.jmxremote.port=9 -Dzookeeper.jmx.log4j.disable=true -XX:+UseG1GC", "members=0",
            ["jmx.log4j.disable"]),
        ("client TLS", Single + Tls + "authProvider.1=" + Auth + "X509AuthenticationProvider\nssl.allowReverseDnsLookup=true\n",
            "-Djdk.tls.server.protocols=TLSv1.2", "secureClientPort=2281|authProvider.1=", ["allowReverseDnsLookup", "server.protocols"]),
        ("misspelled TLS key", Single + Tls + "ssl.clientauth=need\n", "", "ssl.clientAuth=need", ["Did you mean 'ssl.clientAuth'?"]),
        ("TLS template switched off", Ensemble + "sslQuorum=false\nssl.quorum.keyStore.location=/missing.jks\n", "", "members=3",
            ["ssl.quorum.keyStore.location"]),
        ("role with a boolean skipACL", Single, "-Dzookeeper.skipACL=true", "skipACL=no", ["skipACL=true"]),
        ("role with a boolean forceSync", Single + "forceSync=false\n", "", "forceSync=yes", ["forceSync=false"]),
        ("role for a small disk", Single + "autopurge.snapRetainCount=1\nautopurge.purgeInterval=1\n", "", "autopurge.snapRetainCount=3",
            ["snapRetainCount=1"]),
        ("role that disables limits", Single + "autopurge.purgeInterval=-1\nmaxClientCnxns=-1\nminSessionTimeout=0\n", "",
            "autopurge.purgeInterval=0|maxClientCnxns=0|minSessionTimeout=1", ["purgeInterval=-1", "maxClientCnxns=-1", "minSessionTimeout=0"]),
        ("sizes with units", Single + "preAllocSize=64M\n", "-Djute.maxbuffer=4M", "preAllocSize=65536|jute.maxbuffer=1048575",
            ["preAllocSize=64M", "jute.maxbuffer=4M"]),
        ("largest buffer", Single, "-Djute.maxbuffer=0x7fffffff", "jute.maxbuffer=1073741824", ["jute.maxbuffer=0x7fffffff"]),
        ("empty template values", Single + "snapCount=\nleaderServes=\nreadonlymode.enabled=\nclientPortAddress=\n", "",
            "snapCount=100000|leaderServes=yes|readonlymode.enabled=no|clientPortAddress=127.0.0.1",
            ["snapCount=", "leaderServes=", "readonlymode.enabled=", "clientPortAddress="]),
        ("appended overrides", "tickTime=TICK\n" + Ensemble + "syncLimit=7\n", "", "tickTime=2000|syncLimit=7", []),
        ("analytics database guide", Ensemble + "maxSessionTimeout=60000000\nsnapCount=3000000\npreAllocSize=131072\nleaderServes=yes\n"
            + "standaloneEnabled=false\n", "", "maxSessionTimeout=60000000|snapCount=3000000", []),
        ("upgrade from 3.4", Single + "electionAlg=3\nsnapshot.trust.empty=true\nemulate353TTLNodes=true\n", "", "snapshot.trust.empty=yes",
            ["emulate353TTLNodes"]),
        ("tuned for throughput", Ensemble + "snapshot.compression.method=snappy\ncommitProcessor.numWorkerThreads=8\nsnapshotSizeFactor=2\n", "",
            "snapshotSizeFactor=0.33", ["compression.method", "numWorkerThreads", "snapshotSizeFactor=2"]),
        ("observers", Ensemble + "server.4=zk4:2888:3888:observer\npeerType=participant\nobserverMasterPort=-1\n", "",
            "members=4|observerMasterPort=0", ["observerMasterPort=-1"]),
        ("groups and weights", Ensemble + "group.1=1:2:3\nweight.1=1\nweight.2=1\nweight.3=1\n", "", "members=3", []),
        ("two networks", Single + Limits + "server.1=a:2888:3888|b:2888:3888\nserver.2=c:2888:3888\nserver.3=d:2888:3888\n",
            "-Dzookeeper.multiAddress.enabled=true", "members=3", ["multiAddress.enabled", "more than one address"]),
        ("two members and an oracle", Single + Limits + "oraclePath=/o\nserver.1=a:2888:3888\nserver.2=b:2888:3888\n", "", "members=2",
            ["oraclePath", "cannot tolerate"]),
        ("lenient SASL", Single + Sasl + "allowSaslFailedClients=true\nsasl.serverconfig=Zk\n",
            Jaas + "{home}/digest.jaas -Dzookeeper.server.realm=R", "sasl.serverconfig=Zk", ["allowSaslFailedClients", "server.realm"]),
    ];

    private readonly ConfigurationFixture _files = new();

    public static TheoryData<string> Names => [.. Deployments.Select(static deployment => deployment.Name)];

    public void Dispose() => _files.Dispose();

    [Theory]
    [MemberData(nameof(Names))]
    public void Sample_deployment_configuration_yields_the_expected_option_values_and_warnings(string name)
    {
        (_, string file, string flags, string values, string[] warnings) = Array.Find(Deployments, deployment => deployment.Name == name);
        _files.Write("data/myid", "2\n");
        _files.Write("zoo.cfg.dynamic.100000000", ConfigurationFixture.Members);
        _files.Write("digest.jaas", $"Server {{ {Auth}DigestLoginModule required user_app=\"one\"; }}; Zk {{ {Auth}DigestLoginModule required; }};");
        _files.Write("plain.jaas", "Server { org.apache.kafka.common.security.plain.PlainLoginModule required user_a=\"one\"; };");

        var configuration = _files.Read(file, $"JVMFLAGS={flags}");

        _files.AssertValues(configuration, values);
        Assert.All(warnings, part => Assert.Contains(configuration.Warnings, warning => warning.Contains(part, StringComparison.Ordinal)));
        Assert.True(configuration.Warnings.Count == warnings.Length, string.Join('\n', configuration.Warnings));
    }

    [Theory]
    [InlineData("authProvider.2=com.example.LdapProvider", "authProvider.2 cannot be used")]
    [InlineData(Tls + "ssl.context.supplier.class=x", "ssl.context.supplier.class cannot be used")]
    [InlineData("ocsp.enable=true\n" + Tls, "ocsp.enable cannot be used")]
    [InlineData("metricsProvider.httpsPort=7443", "has no TLS")]
    [InlineData("enforce.auth.enabled=ture", "enforce.auth.enabled=ture is not allowed")]
    [InlineData("emulate353TTLNodes=true\nextendedTypesEnabled=true", "emulate353TTLNodes cannot be used")]
    public void Unsupported_setting_is_refused_if_ignoring_it_would_endanger_security_or_data(string lines, string expected) =>
        Assert.Contains(expected, _files.ErrorOf($"{Single}{lines}\n"), StringComparison.Ordinal);

    [Fact]
    public void Failed_start_reports_all_configuration_problems_at_once()
    {
        string message = _files.ErrorOf(
            $"dataDir={{home}}/data\ntickTime=soon\nclientPort=70000\nauthProvider.9=x.Y\nsecureClientPort=2281\n{ConfigurationFixture.Members}",
            $"JVMFLAGS={Jaas}{{home}}/missing.jaas",
            "ZOOKEEPER_MAXCLIENTCNXNS=many");
        string[] expected =
        [
            ":2: tickTime=soon", ":3: clientPort=70000", "ZOOKEEPER_MAXCLIENTCNXNS", ":4: authProvider.9", "requires initLimit and syncLimit",
            "myid' is missing", "TLS requires a certificate", "Cannot read the JAAS file",
        ];
        Assert.Equal(expected.Length, message.Split('\n').Length);
        Assert.All(expected.Zip(message.Split('\n')), static pair => Assert.Contains(pair.First, pair.Second, StringComparison.Ordinal));
    }
}
