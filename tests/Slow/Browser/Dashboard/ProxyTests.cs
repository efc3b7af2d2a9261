using System.Net;
using Coordination.Dashboard.Tests;
using Coordination.Testing;
using Microsoft.Playwright;

namespace Coordination.Browser.Tests.Dashboard;

public sealed class ProxyTests(Chromium chromium)
{
    /// <summary>
    /// With this nginx configuration, a proxied request looks as if it came from a local browser: it uses HTTP/1.1, has no forwarding
    /// header, and has the application's own address as its Host header.
    /// </summary>
    [Fact]
    public async Task The_dashboard_requires_the_login_token_behind_a_minimal_nginx_proxy()
    {
        Peers.Require(Peer.Nginx);
        await using Site site = await Site.StartAsync(
            static options => (options.LoginToken, options.WritePolicy) = (Site.Token, Site.Everyone), environment: "Production");
        await site.CreateAsync("/config/Db/Password", "hunter2");
        using var directory = new TempDirectory();
        int port = LoopbackPort.Free();
        await File.WriteAllTextAsync(directory.Combine("nginx.conf"), $$"""
            daemon off; master_process off; pid nginx.pid; error_log stderr notice;
            events { }
            http {
                access_log access.log;
                client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
                server {
                    listen 127.0.0.1:{{port}};
                    location /shop/ { proxy_pass {{site.App.Urls.Single()}}/; proxy_http_version 1.1; }
                }
            }
            """);
        await using var nginx = RunningProcess.Start(Peers.Nginx, ["-e", "stderr", "-p", directory.Path, "-c", "nginx.conf"]);
        string address = $"http://127.0.0.1:{port}/shop/coordination";

        // nginx writes this file after it has opened its port.
        await Eventually.HoldsAsync(() => File.Exists(directory.Combine("nginx.pid")), Hang.Limit, () => nginx.Error);

        Assert.Equal(HttpStatusCode.Unauthorized, (await site.GetAsync($"{address}/api/value?path=/config/Db/Password")).Status);

        await using DashboardWindow window = await DashboardWindow.OpenAsync(chromium, $"{address}#/znodes?path=/config/Db/Password");
        ILocator token = window.Page.GetByLabel("Login token");
        await token.FillAsync("not the t\u00f6ken \u2019");
        await token.PressAsync("Enter");
        await window.ShowsAsync("not valid");
        await ShopTourTests.SaveAsync(window.Page, "login", ColorScheme.Light);
        await token.FillAsync($" {Site.Token} ");
        await token.PressAsync("Enter");
        await window.ShowsAsync("hunter2");

        await using DashboardWindow linked = await DashboardWindow.OpenAsync(chromium, $"{address}#token={Site.Token}");
        await linked.ShowsAsync("No problems found");
        Assert.DoesNotContain(Site.Token, linked.Page.Url, StringComparison.Ordinal);
        await linked.Page.ReloadAsync();
        await linked.GoAsync("configuration");
        await linked.ShowsAsync("Db:Password");
        Assert.DoesNotContain("hunter2", await linked.Page.ContentAsync(), StringComparison.Ordinal);
        await linked.Button("Show Db:Password").ClickAsync();
        await linked.ShowsAsync("hunter2", "dialog");
        await linked.Button("Close").ClickAsync();
        await linked.Button("Edit Db:Password").ClickAsync();
        await linked.Page.Locator("textarea").FillAsync("changed");
        await linked.Button("Review changes").ClickAsync();
        await linked.Button("Save").ClickAsync();
        await linked.ShowsAsync("Saved", "#toast");
        Assert.DoesNotContain(Site.Token, await File.ReadAllTextAsync(directory.Combine("access.log")), StringComparison.Ordinal);
    }
}
