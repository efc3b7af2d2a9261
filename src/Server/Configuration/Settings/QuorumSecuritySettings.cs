namespace Coordination.Server.Configuration;

internal static class QuorumSecuritySettings
{
    public static SettingGroup Members { get; } = new("Security between members",
    [
        Setting.Switch("sslQuorum", o => o.QuorumTls.Switch.Chosen is true, (o, v) => o.QuorumTls.Switch.Chosen = v,
            "Whether this member connects to other members with TLS and, without `portUnification`, accepts only TLS. A member that "
            + "restricts its clients [can require this key](../server/security.md#protect-the-ports-between-members)."),
        Setting.Switch("portUnification", o => o.QuorumTls.PortUnification, (o, v) => o.QuorumTls.PortUnification = v,
            "Whether the ports between members accept both TLS and plaintext, for a rolling change."),
        .. TlsKeys().Select(Deferred),
        Setting.Switch("sslQuorumReloadCertFiles", o => o.QuorumTls.ReloadCertificates, (o, v) => o.QuorumTls.ReloadCertificates = v,
            "Whether the `ssl.quorum.*` stores are reloaded when they change."),
        Setting.Switch("coordination.bindCertificateToServerId", o => o.QuorumTls.BindCertificateToServerId,
            (o, v) => o.QuorumTls.BindCertificateToServerId = v,
            "Whether a peer's certificate must contain the host in the `server.N` line of the id that the peer claims."),
        Setting.Switch("quorum.auth.enableSasl", o => o.QuorumSasl.Enabled, (o, v) => o.QuorumSasl.Enabled = v,
            "Whether this member answers peers that authenticate with SASL DIGEST-MD5."),
        Setting.Switch("quorum.auth.learnerRequireSasl", o => o.QuorumSasl.RequireOutgoing, (o, v) => o.QuorumSasl.RequireOutgoing = v,
            "Whether this member authenticates the connections that it opens."),
        Setting.Switch("quorum.auth.serverRequireSasl", o => o.QuorumSasl.RequireIncoming, (o, v) => o.QuorumSasl.RequireIncoming = v,
            "Whether this member rejects peers that do not authenticate."),
        Setting.Text("quorum.auth.learner.saslLoginContext", o => o.QuorumSasl.LearnerSection, (o, v) => o.QuorumSasl.LearnerSection = v,
            "The JAAS section with this member's user and password."),
        Setting.Text("quorum.auth.server.saslLoginContext", o => o.QuorumSasl.ServerSection, (o, v) => o.QuorumSasl.ServerSection = v,
            "The JAAS section with the users that this member accepts."),
    ])
    { Check = static (options, report) => Check(options, report, options.Ensemble.Members is not null || options.Ensemble.Servers.Count > 1) };

    /// <summary>
    /// Reports invalid or ineffective settings. A standalone server has no peers, so it needs no certificate or credential.
    /// </summary>
    public static void Check(CoordinationServerOptions options, ConfigurationReport report, bool isMember)
    {
        CheckTls(options, report, isMember);
        report.Refuse(OpenMemberPorts.Violation(options));
        QuorumSaslOptions sasl = options.QuorumSasl;
        foreach (string violation in sasl.Violations())
            report.Refuse(violation);
        if (!isMember || !sasl.Enabled)
            return;

        report.Collect(() => sasl.AcceptedUsers(options.Security.ReadJaas()));
        report.Collect(() => sasl.OwnCredential(options.Security.ReadJaas()));
        if (!sasl.RequireIncoming)
            report.Warn("Peers can still connect without SASL. Finish the rolling change with quorum.auth.serverRequireSasl=true");
    }

    private static void CheckTls(CoordinationServerOptions options, ConfigurationReport report, bool isMember)
    {
        QuorumTlsOptions tls = options.QuorumTls;
        bool securesPeers = isMember && tls.IsOn;
        if (securesPeers || options.Admin.UsesTls)
        {
            foreach (string? violation in tls.GivenKeys.Values)
                report.Refuse(violation);
        }
        else if (!tls.IsOn && (tls.GivenKeys.Count > 0 || tls.HasCertificate))
        {
            string keys = tls.GivenKeys.Count > 0 ? string.Join(", ", tls.GivenKeys.Keys) : "QuorumTls";
            report.Warn($"TLS between members is off, so these settings have no effect: {keys}. To turn it on, set sslQuorum=true");
        }

        if (tls is { PortUnification: true, IsOn: false })
            report.Warn("portUnification has no effect without ssl.quorum.keyStore.location. For the client port, use client.portUnification");
        report.Require(
            !isMember || tls.IsOn || !tls.BindCertificateToServerId, "coordination.bindCertificateToServerId requires sslQuorum=true");
        if (!securesPeers)
            return;

        foreach (string violation in tls.Violations())
            report.Refuse(violation);
        if (tls.PortUnification)
            report.Warn("Peers can still connect without TLS. Finish the rolling change with sslQuorum=true and portUnification=false");
        if (tls.ClientCertificates != ClientCertificates.Need && !options.QuorumSasl.RequireIncoming)
            report.Warn("Peers can connect without a certificate, so any host can join the ensemble. Set ssl.quorum.clientAuth=need");
    }

    private static IEnumerable<ServerSetting> TlsKeys() =>
    [
        .. TlsSettings.Store("ssl.quorum.keyStore", o => o.QuorumTls.KeyStore, "this member's certificate, chain and private key"),
        TlsSettings.KeyPath("ssl.quorum.keyStore", o => o.QuorumTls.KeyStore),
        .. TlsSettings.Store("ssl.quorum.trustStore", o => o.QuorumTls.TrustStore, "the trusted certificates for other members"),
        .. TlsSettings.Handshake("ssl.quorum", o => o.QuorumTls.Common, "peer"),
        Setting.Switch("ssl.quorum.hostnameVerification", o => o.QuorumTls.VerifyHostNames, (o, v) => o.QuorumTls.VerifyHostNames = v,
            "Whether a peer's certificate must contain a host from the member list or the peer's IP address."),
        Setting.Switch("ssl.quorum.clientHostnameVerification", o => o.QuorumTls.VerifyIncomingHostNames,
            (o, v) => o.QuorumTls.VerifyIncomingHostNames = v, "`no` skips that check for incoming connections."),
    ];

    /// <summary>
    /// Wraps a setting so that an invalid value is only recorded. <see cref="Check"/> rejects the value later if TLS is on.
    /// </summary>
    private static ServerSetting Deferred(ServerSetting setting) => setting with
    {
        Accepts = static _ => true,
        Apply = (options, text) =>
        {
            bool isValid = setting.Accepts(text);
            options.QuorumTls.GivenKeys[setting.Key] = isValid ? null : $"{setting.Key}={text} is not allowed; it must be {setting.Range}";
            if (isValid)
                setting.Apply(options, text);
        },
    };
}
