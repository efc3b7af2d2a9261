using System.Security.Cryptography;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.JwtBearer;
using Microsoft.AspNetCore.Authentication.OpenIdConnect;
using Microsoft.AspNetCore.Identity;
using Microsoft.Identity.Web;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using NSubstitute;

namespace Coordination.Frameworks.Tests;

public sealed class AuthenticationTests : ApplicationFixture
{
    private const string Bearer = "Authentication:Schemes:Bearer";
    private const string Tenant = "11111111-1111-1111-1111-111111111111";

    public static MatrixTheoryData<Source, string> Registrations => new([Source.JsonFile, Source.Server], ["Bearer", "OpenIdConnect"]);

    [Theory, MemberData(nameof(Sources))]
    public async Task Identity_applies_the_stored_password_rules(Source source)
    {
        await BuildAsync(
            source,
            ["Identity:Password:RequiredLength=10", "Identity:Lockout:DefaultLockoutTimeSpan=00:10:00", "Cookie:LoginPath=/sign-in"],
            static builder =>
            {
                builder.Services.AddAuthorization().AddAuthentication(IdentityConstants.ApplicationScheme).AddIdentityCookies();
                builder.Services.AddSingleton(Substitute.For<IUserStore<IdentityUser>>()).AddIdentityCore<IdentityUser>().AddSignInManager();
                builder.Services.Configure<IdentityOptions>(builder.Configuration.GetSection("Identity"));
                builder.Services.ConfigureApplicationCookie(builder.Configuration.GetSection("Cookie").Bind);
            });
        App.MapGet("/account", static () => "private").RequireAuthorization();
        App.MapGet("/length", static (IOptionsSnapshot<IdentityOptions> options) => options.Value.Password.RequiredLength);
        App.MapGet("/check", static async (string password, UserManager<IdentityUser> users) =>
            (await users.PasswordValidators[0].ValidateAsync(users, new(), password)).Succeeded);
        await App.StartAsync();

        Assert.Equal("302", await GetAsync("/account"));
        Assert.Equal("false", await GetAsync("/check?password=Short-123"));
        await ChangeAsync("Identity:Password:RequiredLength=20");
        await RespondsAsync("20", "/length");

        // UserManager takes IOptions, so it keeps the first rules.
        Assert.Equal("true", await GetAsync("/check?password=Longer-123"));
        await AssertQuietAsync();
    }

    [Theory, MemberData(nameof(Sources))]
    [InlineData(Source.TlsEnsemble, Traits = ["Category", "Gate"])]
    public async Task JWT_bearer_follows_a_rotated_signing_key(Source source)
    {
        byte[] first = RandomNumberGenerator.GetBytes(32);
        byte[] second = RandomNumberGenerator.GetBytes(32);
        await BuildAsync(
            source,
            [$"{Bearer}:ValidIssuer=shop", $"{Bearer}:ValidAudiences:0=orders", $"{Bearer}:SigningKeys:0:Issuer=shop", KeySetting(first)],
            static builder =>
            {
                builder.Services.AddAuthorization().AddAuthentication().AddJwtBearer();
                builder.Services.AddSingleton<IOptionsChangeTokenSource<JwtBearerOptions>>(
                    new ConfigurationChangeTokenSource<JwtBearerOptions>("Bearer", builder.Configuration));
            });
        App.MapGet("/orders", static () => "private").RequireAuthorization();
        await App.StartAsync();

        Assert.Equal("private", await GetAsync("/orders", SignWith(first)));
        Assert.Equal("401", await GetAsync("/orders", SignWith(second)));
        await ChangeAsync(KeySetting(second));
        await RespondsAsync("private", "/orders", SignWith(second));
        Assert.Equal("401", await GetAsync("/orders", SignWith(first)));
        await AssertQuietAsync();

        static string KeySetting(byte[] key) => $"{Bearer}:SigningKeys:0:Value={Convert.ToBase64String(key)}";

        static string SignWith(byte[] key) => Token("shop", "orders", new(new SymmetricSecurityKey(key), SecurityAlgorithms.HmacSha256));
    }

    /// <summary>The library binds one section to several classes, each of which ignores some of its keys.</summary>
    [Theory, MemberData(nameof(Sources))]
    public async Task Microsoft_Identity_Web_accepts_tokens_for_the_stored_client(Source source)
    {
        using var rsa = RSA.Create(2048);
        SigningCredentials signing = new(new RsaSecurityKey(rsa.ExportParameters(true)) { KeyId = "1" }, SecurityAlgorithms.RsaSha256);
        JsonWebKey key = JsonWebKeyConverter.ConvertFromSecurityKey(signing.Key);
        string issuer = $"{Mock.Url}/{Tenant}/v2.0";
        Mock.Documents[$"/{Tenant}/v2.0/.well-known/openid-configuration"] = new { issuer, jwks_uri = $"{Mock.Url}/keys" };
        Mock.Documents["/keys"] = new { keys = new[] { new { key.Kty, key.Kid, key.N, key.E } } };
        await BuildAsync(
            source,
            [
                $"AzureAd:Instance={Mock.Url}/", $"AzureAd:TenantId={Tenant}", "AzureAd:ClientId=orders", "AzureAd:Domain=shop.example",
                "AzureAd:CallbackPath=/signin-oidc", "AzureAd:Scopes=read", "AzureAd:RequireHttpsMetadata=false",
            ],
            builder =>
            {
                // The library's own issuer validator loads metadata only over HTTPS.
                builder.Services.Configure<JwtBearerOptions>("Bearer", options => options.TokenValidationParameters.IssuerValidator =
                    (actual, _, _) => actual == issuer ? actual : throw new SecurityTokenInvalidIssuerException());
                builder.Services.AddAuthorization().AddAuthentication("Bearer").AddMicrosoftIdentityWebApi(builder.Configuration);
            },
            local: [$"AzureAd:Instance={Mock.Url}/local/"]);
        App.MapGet("/orders", static () => "private").RequireAuthorization()
            .WithMetadata(new Microsoft.Identity.Web.Resource.RequiredScopeAttribute { RequiredScopesConfigurationKey = "AzureAd:Scopes" });
        await App.StartAsync();

        Assert.Equal("private", await GetAsync("/orders", Token(issuer, "orders", signing)));
        await ChangeAsync("AzureAd:Scopes=write");
        Assert.Equal("403", await GetAsync("/orders", Token(issuer, "orders", signing)));
        await AssertQuietAsync();
    }

    /// <summary>The library also binds the section before the host is built, but only for <c>EnablePiiLogging</c>.</summary>
    [Theory, MemberData(nameof(Registrations))]
    public async Task Microsoft_Identity_Web_needs_no_local_key(Source source, string scheme)
    {
        await BuildAsync(
            source,
            [
                $"AzureAd:Instance={Mock.Url}/", $"AzureAd:TenantId={Tenant}", "AzureAd:ClientId=orders", "AzureAd:Domain=shop.example",
                "AzureAd:CallbackPath=/signin-oidc", "AzureAd:SignedOutCallbackPath=/signout-callback-oidc", "AzureAd:Scopes=read",
                "AzureAd:RequireHttpsMetadata=false", "AzureAd:ClientCapabilities:0=cp1",
                "AzureAd:ClientCredentials:0:SourceType=ClientSecret", "AzureAd:ClientCredentials:0:ClientSecret=secret",
            ],
            builder =>
            {
                AuthenticationBuilder authentication = builder.Services.AddAuthorization().AddAuthentication(scheme);
                MicrosoftIdentityAppCallsWebApiAuthenticationBuilder calls = scheme == "Bearer"
                    ? authentication.AddMicrosoftIdentityWebApi(builder.Configuration).EnableTokenAcquisitionToCallDownstreamApi()
                    : authentication.AddMicrosoftIdentityWebApp(builder.Configuration.GetSection("AzureAd")).EnableTokenAcquisitionToCallDownstreamApi();
                calls.AddInMemoryTokenCaches();
                builder.Services.Configure<OpenIdConnectOptions>(scheme, static options => options.RequireHttpsMetadata = false);
            });
        App.MapGet("/", static () => "public");
        await App.StartAsync();

        Assert.Equal("public", await GetAsync("/"));
        Assert.Equal("orders", App.Services.GetRequiredService<IOptionsMonitor<MicrosoftIdentityOptions>>().Get(scheme).ClientId);
        await AssertQuietAsync();
    }

    [Theory]
    [InlineData("Development", 1)]
    [InlineData("Production", 0)]
    public async Task The_stored_key_that_Microsoft_Identity_Web_reads_early_is_missed_only_in_Development(string environment, int warnings)
    {
        await BuildAsync(
            Source.Server,
            [$"AzureAd:Instance={Mock.Url}/", "AzureAd:ClientId=orders", "AzureAd:EnablePiiLogging=true"],
            static builder => builder.Services.AddAuthentication().AddMicrosoftIdentityWebApi(builder.Configuration),
            environment: environment);

        Assert.Equal(warnings, Warnings.Count(static warning => warning.Contains("'AzureAd:EnablePiiLogging' was read before", StringComparison.Ordinal)));
    }

    private static string Token(string issuer, string audience, SigningCredentials signing) => new JsonWebTokenHandler().CreateToken(
        new SecurityTokenDescriptor
        {
            Issuer = issuer,
            Audience = audience,
            SigningCredentials = signing,
            Claims = new Dictionary<string, object> { ["ver"] = "2.0", ["tid"] = Tenant, ["scp"] = "read" },
        });
}
