using System.Globalization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;

namespace Coordination.Client;

/// <summary>
/// Binds <see cref="CoordinationOptions"/> from configuration. It first checks the values as they are written, because the standard binder
/// reads a bare number as days and silently skips a value of the wrong shape, such as <c>"Tls": true</c>.
/// </summary>
internal static class CoordinationOptionsBinder
{
    private const string MechanismKey = $"{nameof(CoordinationOptions.Sasl)}:{nameof(SaslOptions.Mechanism)}";

    private static readonly Format Duration = new(
        "hours:minutes:seconds, for example \"00:00:20\" for 20 seconds", Scalar(IsDuration));

    private static readonly Format Number = new(
        "a whole number, for example 4", Scalar(static text => int.TryParse(text, CultureInfo.InvariantCulture, out _)));

    private static readonly Format Flag = new("a Boolean, for example true", Scalar(static text => bool.TryParse(text, out _)));

    private static readonly Format Text = new("one string, for example \"ca.pem\"", Scalar(static _ => true));

    private static readonly Dictionary<string, Format> TlsFormats = new(StringComparer.OrdinalIgnoreCase)
    {
        [nameof(TlsOptions.Enabled)] = Flag,
        [nameof(TlsOptions.CertificateFile)] = Text,
        [nameof(TlsOptions.KeyFile)] = Text,
        [nameof(TlsOptions.KeyPassword)] = Text,
        [nameof(TlsOptions.AuthoritiesFile)] = Text,
        [nameof(TlsOptions.ServerName)] = Text,
    };

    private static readonly Dictionary<string, Format> SaslFormats = new(StringComparer.OrdinalIgnoreCase)
    {
        [nameof(SaslOptions.Mechanism)] = new(
            "None, DigestMd5 or Kerberos, for example \"Kerberos\"", Scalar(static text => MechanismOf(text) is not null)),
        [nameof(SaslOptions.UserName)] = Text with { Expected = "one string, for example \"orders\"" },
        [nameof(SaslOptions.Password)] = Text with { Expected = "one string, for example from an environment variable" },
        [nameof(SaslOptions.ServiceName)] = Text with { Expected = "one string, for example \"zookeeper\"" },
        [nameof(SaslOptions.ServerName)] = Text with { Expected = "one string, for example \"zk.example.com\"" },
    };

    private static readonly Dictionary<string, Format> Formats = new(StringComparer.OrdinalIgnoreCase)
    {
        [nameof(CoordinationOptions.ConnectionString)] =
            Text with { Expected = $"one string, for example \"{ConnectionStringParser.Example}\"" },
        [nameof(CoordinationOptions.SharedServicesPath)] = Text with { Expected = "one string, for example \"/apps/:services\"" },
        [nameof(CoordinationOptions.RecoveryDirectory)] = Text with { Expected = "one string, for example \"/run/orders\"" },
        [nameof(CoordinationOptions.FallbackDirectory)] = Text with { Expected = "one string, for example \"/var/lib/orders\"" },
        [SettingsDirectory.Key] = Text with { Expected = "one string, for example \"/run/secrets/orders\"" },
        [nameof(CoordinationOptions.SessionTimeout)] = Duration,
        [nameof(CoordinationOptions.ConnectTimeout)] = Duration,
        [nameof(CoordinationOptions.OperationTimeout)] = Duration,
        [nameof(CoordinationOptions.LostSafetyMargin)] = Duration,
        [nameof(CoordinationOptions.QuorumConfirmationAge)] = Duration,
        [nameof(CoordinationOptions.MaxSendAttempts)] = Number,
        [nameof(CoordinationOptions.MaxReplySize)] = Number with { Expected = "a number of bytes, for example 67108864" },
        [nameof(CoordinationOptions.MaxRequestSize)] = Number with { Expected = "a number of bytes, for example 1048575" },
        [nameof(CoordinationOptions.WaitForConnectionAtStart)] = Flag,
        [nameof(CoordinationOptions.AllowReadOnly)] = Flag,
        [nameof(CoordinationOptions.AllowUnusualChroot)] = Flag,
        [nameof(CoordinationOptions.PreferLocalServer)] = Flag,
        [nameof(CoordinationOptions.FollowEnsemble)] = Flag,
        [nameof(CoordinationOptions.DisableTracing)] = Flag,
        [nameof(CoordinationOptions.DisableMetrics)] = Flag,
        [nameof(CoordinationOptions.DefaultAccess)] = new(
            "Everyone, Creator or CreatorAndReaders, for example \"Creator\"",
            Scalar(static text => Enum.TryParse(text, ignoreCase: true, out DefaultAccess _))),
        [nameof(CoordinationOptions.Tls)] = new(
            $"an object with the keys {string.Join(", ", TlsFormats.Keys)}, for example {{ \"Enabled\": true }}",
            static tls => IsGroup(tls, nameof(TlsOptions.Enabled), TlsFormats)),
        [nameof(CoordinationOptions.Sasl)] = new(
            $"an object with the keys {string.Join(", ", SaslFormats.Keys)}, for example {{ \"Mechanism\": \"Kerberos\" }}",
            static sasl => IsGroup(sasl, nameof(SaslOptions.Mechanism), SaslFormats)),
        [nameof(CoordinationOptions.Credentials)] = new(
            "a list of objects, for example [ { \"Scheme\": \"digest\", \"Data\": \"user:password\" } ]",
            static list => IsEmpty(list.Value) && list.GetChildren().All(IsCredential)),
    };

    /// <summary>Binds a section. A null or empty value leaves its option unchanged, and keys that are not options are ignored.</summary>
    /// <param name="options">The options to set.</param>
    /// <param name="skips">Selects keys, relative to the section, that are not bound.</param>
    /// <exception cref="OptionsValidationException">
    /// A value has the wrong form. The message never repeats a value, which may be secret.
    /// </exception>
    public static void Bind(IConfigurationSection section, CoordinationOptions options, Func<string, bool>? skips = null)
    {
        string[] failures =
        [
            .. Failures(section, Formats),
            .. Failures(section.GetSection(nameof(options.Tls)), TlsFormats),
            .. Failures(section.GetSection(nameof(options.Sasl)), SaslFormats),
            .. UnsupportedKerberosKeys(section.GetSection(nameof(options.Sasl))),
        ];
        if (failures.Length > 0)
            throw new OptionsValidationException(section.Path, typeof(CoordinationOptions), failures.Select(OneLine));

        IEnumerable<KeyValuePair<string, string?>> values =
            section.AsEnumerable(makePathsRelative: true).Where(pair => !IsEmpty(pair.Value) && skips?.Invoke(pair.Key) != true);
        IConfigurationRoot copy = new ConfigurationBuilder().AddInMemoryCollection(values).Build();
        if (copy[MechanismKey] is { } mechanism)
            copy[MechanismKey] = MechanismOf(mechanism).ToString();
        copy.Bind(options);
    }

    // Also accepts DIGEST-MD5 and GSSAPI, the standard names that other ZooKeeper and Kafka clients use.
    private static SaslMechanism? MechanismOf(string text) => text.Trim().ToUpperInvariant() switch
    {
        "NONE" => SaslMechanism.None,
        "DIGESTMD5" or "DIGEST-MD5" => SaslMechanism.DigestMd5,
        "KERBEROS" or "GSSAPI" => SaslMechanism.Kerberos,
        _ => null,
    };

    private static IEnumerable<string> Failures(IConfigurationSection section, Dictionary<string, Format> formats) =>
        from option in section.GetChildren()
        let format = formats.GetValueOrDefault(option.Key)
        where format is not null && !format.Accepts(option)
        select $"{option.Path} has the wrong form. Write it as {format.Expected}.";

    // Other libraries have these settings. Ignoring them would silently authenticate with the process's default Kerberos identity.
    private static IEnumerable<string> UnsupportedKerberosKeys(IConfigurationSection sasl) =>
        from option in sasl.GetChildren()
        where !IsEmpty(option.Value) && option.Key.ToUpperInvariant() is "KEYTAB" or "KEYTABFILE" or "PRINCIPAL"
        select $"{option.Path} is not an option. Set UserName and Password, or name the keytab in the KRB5_CLIENT_KTNAME environment variable.";

    private static bool IsEmpty(string? value) => string.IsNullOrEmpty(value);

    private static Func<IConfigurationSection, bool> Scalar(Func<string, bool> isValid) =>
        option => !option.GetChildren().Any() && (IsEmpty(option.Value) || isValid(option.Value!));

    // TimeSpan reads "5" as five days and "0:30" as half an hour. Only zero means the same in every unit.
    private static bool IsDuration(string text) =>
        TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out TimeSpan value) && (value == TimeSpan.Zero || text.AsSpan().Count(':') >= 2);

    // switchKey names the setting that turns TLS or SASL on. If that setting has no value, reject unknown keys: one of them may be a
    // misspelling of it, which would silently leave the feature off.
    private static bool IsGroup(IConfigurationSection group, string switchKey, Dictionary<string, Format> formats) =>
        IsEmpty(group.Value) && (!IsEmpty(group[switchKey]) || group.GetChildren().All(option => formats.ContainsKey(option.Key)));

    // A credential must set Scheme or Data. Without Scheme it uses the default, digest, which is the only scheme that requires Data.
    private static bool IsCredential(IConfigurationSection credential) =>
        IsEmpty(credential.Value)
        && !(IsEmpty(credential[nameof(CoordinationCredential.Scheme)]) && IsEmpty(credential[nameof(CoordinationCredential.Data)]));

    private sealed record Format(string Expected, Func<IConfigurationSection, bool> Accepts);
}
