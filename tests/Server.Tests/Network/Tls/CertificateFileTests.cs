using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network;
using Coordination.Server.Operations;
using Coordination.Server.Threading;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Server.Tests.Network.Tls;

public sealed class CertificateFileTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly TestAuthority _authority = new();

    public void Dispose()
    {
        _authority.Dispose();
        _directory.Dispose();
    }

    [Theory]
    [InlineData(null)]
    [InlineData("secret")]
    public void PEM_file_provides_the_certificate_key_and_chain(string? password)
    {
        string file = _directory.Combine("a.pem");
        TestAuthority.WritePem(file, _authority.Issue("CN=a"), password, _authority.Root);
        X509Certificate2Collection all = CertificateFiles.Load(new CertificateStoreFile { Location = file, Password = password });
        Assert.Equal([("CN=a", true), ("CN=Test Root", false)], all.Select(static one => (one.Subject, one.HasPrivateKey)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_port_disposes_the_key_that_it_loaded_but_not_the_applications(bool isFromFile)
    {
        using X509Certificate2 own = _authority.Issue("CN=a");
        ServerTlsOptions options = new() { Certificate = isFromFile ? null : own, KeyStore = { Location = _directory.Combine("a.pem") } };
        TestAuthority.WritePem(_directory.Combine("a.pem"), own);
        TlsCertificates certificates = new(options, new ServerLog(NullLogger.Instance, MonotonicClock.Real), TimeProvider.System);

        await certificates.DisposeAsync();

        Assert.Equal(isFromFile, certificates.Current.Certificate.Handle == IntPtr.Zero);
    }

    [Fact]
    public async Task A_port_disposes_a_key_in_its_trust_store()
    {
        string file = _directory.Combine("a.pem");
        TestAuthority.WritePem(file, _authority.Issue("CN=a"), null, _authority.Root);
        ServerTlsOptions options = new() { KeyStore = { Location = file }, TrustStore = { Location = file } };
        TlsCertificates certificates = new(options, new ServerLog(NullLogger.Instance, MonotonicClock.Real), TimeProvider.System);
        X509Certificate2 withKey = certificates.Current.Roots.Single(static root => root.HasPrivateKey);

        await certificates.DisposeAsync();

        Assert.Equal(IntPtr.Zero, withKey.Handle);
    }

    [Fact]
    public void Key_store_password_can_be_read_from_a_separate_file()
    {
        string file = _directory.Combine("a.p12");
        File.WriteAllBytes(file, _authority.Issue("CN=a").Export(X509ContentType.Pkcs12, "secret"));
        File.WriteAllText(_directory.Combine("password"), "secret\n");
        X509Certificate2Collection all = CertificateFiles.Load(
            new CertificateStoreFile { Location = file, Password = "wrong", PasswordPath = _directory.Combine("password") });
        Assert.True(all.Single().HasPrivateKey);
    }

    [Fact]
    public void Changing_the_password_file_changes_the_fingerprint_that_triggers_a_certificate_reload()
    {
        CertificateStoreFile file = new() { Location = _directory.Combine("a.p12"), PasswordPath = _directory.Combine("password") };
        File.WriteAllText(file.Location, "store");
        File.WriteAllText(file.PasswordPath, "first");
        byte[] before = CertificateFiles.Fingerprint(file);
        Assert.Equal(before, CertificateFiles.Fingerprint(file));
        File.WriteAllText(file.PasswordPath, "second");
        Assert.NotEqual(before, CertificateFiles.Fingerprint(file));
    }

    [Theory]
    [InlineData("CN=a,O=b", true)]
    [InlineData("", true)]
    [InlineData("cn=a; o=b", true)]
    [InlineData("CN=a+OU=b", true)]
    [InlineData("1.2.3=x", true)]
    [InlineData("OID.1.2.3=x", true)]
    [InlineData("CN=", true)]
    [InlineData("CN=\"a, b\"", true)]
    [InlineData("CN=a\\, b", true)]
    [InlineData("CN=#0c0161", true)]
    [InlineData("CN=a\\41", true)]
    [InlineData("EMAILADDRESS=a@b", true)]
    [InlineData("a", false)]
    [InlineData("CN=a,", false)]
    [InlineData("XX=a", false)]
    [InlineData("CN=a\\", false)]
    [InlineData("CN=<a", false)]
    [InlineData("CN=\"a", false)]
    [InlineData("CN=#0", false)]
    [InlineData("=a", false)]
    [InlineData("3.1=a", false)]
    [InlineData(null, false)]
    public void Distinguished_name_is_validated_as_in_Java(string? text, bool isName) =>
        Assert.Equal(isName, DistinguishedNameText.IsValid(text));

    [Theory]
    [InlineData("2.5.4.3", "bob", "CN=bob")]
    [InlineData("2.5.4.3", "a,b+c\"d\\e<f>g;h=i#j", "CN=a\\,b\\+c\\\"d\\\\e\\<f\\>g\\;h\\=i\\#j")]
    [InlineData("2.5.4.3", " a b ", "CN=\\ a b\\ ")]
    [InlineData("2.5.4.3", "", "CN=")]
    [InlineData("2.5.4.3", "Müller", "CN=Müller")]
    [InlineData("0.9.2342.19200300.100.1.25", "example", "DC=example")]
    [InlineData("0.9.2342.19200300.100.1.1", "u", "UID=u")]
    [InlineData("2.5.4.5", "7", "2.5.4.5=#0c0137")]
    [InlineData("1.2.840.113549.1.9.1", "a@b", "1.2.840.113549.1.9.1=#0c03614062")]
    public void Certificate_subject_is_formatted_as_in_Java(string type, string value, string expected) =>
        Assert.Equal(expected, DistinguishedName.ToRfc2253(Encode((type, value))));

    [Fact]
    public void Subject_components_are_formatted_in_reverse_order() =>
        Assert.Equal("CN=a,OU=b,O=c", DistinguishedName.ToRfc2253(Encode(("2.5.4.10", "c"), ("2.5.4.11", "b"), ("2.5.4.3", "a"))));

    [Theory]
    [InlineData("300e310c300a06035504031e0700620a", null)]
    [InlineData("3011310f300d06035504031e060062006d0070", "CN=\\00b\\00m\\00p")]
    [InlineData("300f310d300b0603550403120431322033", "CN=#120431322033")]
    [InlineData("300e310c300a06035504031403743631", "CN=t61")]
    public void Unusual_ASN1_string_types_are_read_as_in_Java(string encoded, string? expected)
    {
        if (expected is null)
            Assert.Throws<AsnContentException>(() => DistinguishedName.ToRfc2253(Convert.FromHexString(encoded)));
        else
            Assert.Equal(expected, DistinguishedName.ToRfc2253(Convert.FromHexString(encoded)));
    }

    private static byte[] Encode(params (string Type, string Value)[] parts)
    {
        AsnWriter writer = new(AsnEncodingRules.DER);
        using (writer.PushSequence())
        {
            foreach ((string type, string value) in parts)
            {
                using (writer.PushSetOf())
                using (writer.PushSequence())
                {
                    writer.WriteObjectIdentifier(type);
                    writer.WriteCharacterString(UniversalTagNumber.UTF8String, value);
                }
            }
        }

        return writer.Encode();
    }
}
